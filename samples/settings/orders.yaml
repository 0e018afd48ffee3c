Payment:
  # CHF is valid, but fails every order. Roll it out gradually on the Settings page.
  Currency: EUR
  # Read only at startup, so a change needs a rollout by restart. Without https://, the service cannot start.
  Url: https://pay.example
Logging:
  LogLevel:
    # Change this to Information on the Settings page to log every request.
    Microsoft.AspNetCore: Warning
