greeting: welcome
colour: grey
