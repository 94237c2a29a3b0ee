"""An example constraint for "Add a constraint" in CONTRIBUTING.md: pods that follow a leader.

A pod labelled `follows: x` is scheduled only while a pod labelled `leads: x` runs somewhere in the cluster. A
node labelled `followers: n` holds at most n followers.
"""

FOLLOWERS = "Followers"


def max_followers(node):
    """Return the number of followers that a node may hold; None if it has no limit."""
    limit = node.metadata.labels.get("followers")
    return None if limit is None else int(limit)


def follows(info):
    """Return the pod's `follows` label, or None."""
    return info.pod.metadata.labels.get("follows")


def leads(info):
    """Return the pod's `leads` label, or None."""
    return info.pod.metadata.labels.get("leads")
