"""Let Numba read a kernel cache that it cannot write, such as that of the container image.

Numba ignores a read-only cache folder. `kernel.compiler` then tries this locator.
"""

from numba.core.caching import InTreeCacheLocator


class PrebuiltCacheLocator(InTreeCacheLocator):
    """Uses the `__pycache__` folder of the installed package, whether or not it is writable."""

    def ensure_cache_path(self) -> None:
        """Skip the test for write access; the installation has created the folder."""
