"""Shared state of the volume plugins: claims, volumes to bind, attachments, disks and new bindings."""
