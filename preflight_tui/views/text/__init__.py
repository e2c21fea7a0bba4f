"""What all views write with: styled and sanitized text, widths, times and common wording."""
