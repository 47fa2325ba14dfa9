"""The parts of bench/rack."""
