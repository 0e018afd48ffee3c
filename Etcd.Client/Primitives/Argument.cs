using System.Runtime.CompilerServices;

namespace Etcd.Client;

/// <summary>Checks arguments where they are used.</summary>
internal static class Argument
{
    /// <summary>Returns the argument.</summary>
    /// <exception cref="ArgumentNullException">It is null.</exception>
    public static T Required<T>(T argument, [CallerArgumentExpression(nameof(argument))] string? name = null)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(argument, name);
        return argument;
    }
}
