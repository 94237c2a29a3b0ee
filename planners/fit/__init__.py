"""`fit`: count the copies of a pod or gang that a cluster can take."""
