volume: 70
