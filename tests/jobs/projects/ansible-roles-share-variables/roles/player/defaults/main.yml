player_rotation: 0
