"""Exact packing: plans that attain the aggregate bound if only capacity couples the pods."""
