weight: 5
