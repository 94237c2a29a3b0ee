"""Reports, tables and figures of studies and regression suites."""
