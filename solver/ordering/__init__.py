"""Turn a solution into a sequence of steps in which every binding passes the filters."""
