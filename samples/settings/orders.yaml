Logging:
  LogLevel:
    # Change this to Information on the Settings page to log every request.
    Microsoft.AspNetCore: Warning
