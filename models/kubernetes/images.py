"""Normalise the names of container images, so that a pod's image can be looked up among a node's."""


def normalized(image: str) -> str:
    """Append `:latest` to an image name that has no tag. A colon before the last slash is a port."""
    return image if ":" in image.rpartition("/")[2] else f"{image}:latest"
