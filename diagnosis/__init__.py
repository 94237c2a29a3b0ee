"""Find out why pods stay pending."""
