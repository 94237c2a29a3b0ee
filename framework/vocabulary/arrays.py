"""Shared integer and Boolean array types, indexed by node, pod or class."""

import numpy as np
from numpy.typing import NDArray

Ints = NDArray[np.int64]
Bools = NDArray[np.bool_]
