"""What the Windows modules share with the transfer engine."""
