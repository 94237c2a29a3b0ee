"""Stand-ins for an API server, kubectl and a study's runs."""
