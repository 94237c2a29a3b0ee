"""What every long run needs: clocks and deadlines, interrupts, progress, memory and output files."""
