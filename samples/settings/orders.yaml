Payment:
  # CHF is valid, but fails every order. Roll it out gradually on the Settings page.
  Currency: EUR
Logging:
  LogLevel:
    # Change this to Information on the Settings page to log every request.
    Microsoft.AspNetCore: Warning
