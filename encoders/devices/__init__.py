"""The DRA constraint family: preprocessing of devices and claims, and their variables and constraints."""
