namespace Aspire.Hosting.Publish;

/// <summary>
/// A secret that every deployment must be given. Aspire keeps a generated value only on the machine that deployed, so a clean one would
/// replace it. Deriving it from root's password would let services, and anyone who reaches the peer port, test guesses of that offline.
/// </summary>
internal static class RequiredSecret
{
    public static ParameterResource Create(IDistributedApplicationBuilder builder, string name, string? advice = null)
    {
        advice ??= "Every deployment needs the same value. For a new one, generate it with 'openssl rand -hex 32' and store it with "
            + "your pipeline's secrets. For an existing one, copy it from a member's environment.";
        return new ParameterResource(name, _ => Read(), secret: true) { Description = advice };

        string Read() => Find(builder, name) ?? throw new MissingParameterValueException(
            $"The secret '{name}' has no value: set the variable Parameters__{name.Replace('-', '_')}. {advice}");
    }

    // Aspire accepts both spellings, because shells allow no hyphens in a variable's name. The variable wins over what this machine has saved.
    public static string? Find(IDistributedApplicationBuilder builder, string name) =>
        (builder.Configuration[$"Parameters:{name.Replace('-', '_')}"] ?? builder.Configuration[$"Parameters:{name}"]) is { Length: > 0 } value ? value : null;
}
