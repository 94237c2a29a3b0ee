"""The array types of the loops. A loop is compiled for exactly the types that its annotations name."""

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

type Table = NDArray[np.int64]
type DenseTable = NDArray[np.int64]
type BoolTable = NDArray[np.bool_]
type DomainIds = NDArray[np.int32]

SAMPLE_BY_TYPE: Final[dict[str, Any]] = {
    "Ints": np.zeros(0, dtype=np.int64),
    "Bools": np.zeros(0, dtype=np.bool_),
    "Table": np.zeros((2, 4), dtype=np.int64)[:, ::2],  # strided, so that a loop accepts every layout
    "DenseTable": np.zeros((2, 2), dtype=np.int64),  # contiguous, so that a loop over a row is vectorised
    "BoolTable": np.zeros((2, 2), dtype=np.bool_),
    "DomainIds": np.zeros(0, dtype=np.int32),
}
"""A value of each type, by the type's name. The compiler derives Numba's types from them."""
