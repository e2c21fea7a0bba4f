rotation: 0 # degrees clockwise
