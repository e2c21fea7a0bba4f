inventory: {hosts: [{name: lobby, address: 127.0.0.1}]}
