"""Certificates of bounds (docs/certificates.md). No row comes from an encoder."""
