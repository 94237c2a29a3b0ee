"""The rules for moving running pods, shared by every search and by the replay."""
