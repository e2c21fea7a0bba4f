volume: 10
