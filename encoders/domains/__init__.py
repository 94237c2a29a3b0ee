"""A domain-level model that assigns pod groups to topology domains."""
