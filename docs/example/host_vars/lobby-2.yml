rotation: 90 # mounted upright
