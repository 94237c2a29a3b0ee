"""Why a pod or pod group is pending: the cost of placing it, or a minimal core of reasons with its proof."""
