page: start
volume: 5
colour: blue
languages: [de, en]
