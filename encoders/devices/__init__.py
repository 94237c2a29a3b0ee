"""The DRA constraint family: variables and constraints that assign devices to claims."""
