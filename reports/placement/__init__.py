"""The final placement of pods and devices by topology domain, and its diagram."""
