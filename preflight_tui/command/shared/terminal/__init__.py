"""Write to a terminal or a pipe: the streams, colours, tables and live lines."""
