"""Why a pod is pending, and which changes would schedule it."""
