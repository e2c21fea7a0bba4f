"""What a project stores about its runs and its contacts with targets."""
