page: https://example.org/lobby
