"""How controllers create, recreate and remove pods."""
