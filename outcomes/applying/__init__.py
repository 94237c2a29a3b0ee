"""What a plan records so that it can be applied safely."""
