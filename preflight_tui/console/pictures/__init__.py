"""Drawing pictures in a terminal. The widget that uses all this is ``panes.picture.Picture``."""
