"""CEL device selectors, run by the Python binding of the C++ CEL runtime with Kubernetes' libraries added.

The binding is imported when the first selector is compiled, never before.

Source: k8s.io/dynamic-resource-allocation/cel/compile.go, k8s.io/apiserver/pkg/cel/library.
"""
