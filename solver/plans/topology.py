"""The topology key that identifies a node."""

from ...models.kubernetes.node import HOSTNAME

__all__ = ["HOSTNAME"]
