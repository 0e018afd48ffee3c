using System.Reflection;

namespace Etcd.TestKit;

/// <summary>Wraps an object in a proxy that lets a test intercept its calls.</summary>
internal static class InterceptingProxy
{
    /// <param name="inner">The object.</param>
    /// <param name="call">Receives the method's name, its arguments and a delegate that calls the object; returns the result for the caller.</param>
    public static T Create<T>(T inner, Func<string, object?[], Func<object?>, object?> call)
        where T : class
    {
        T outer = DispatchProxy.Create<T, Caller>();
        ((Caller)(object)outer).Call = (method, arguments) => call(
            method.Name, arguments, () => method.Invoke(inner, BindingFlags.DoNotWrapExceptions, null, arguments, null));
        return outer;
    }

    /// <summary>Boxes an answer as the type that the method returns.</summary>
    public static object Answer<T>(ValueTask<T> answer) => answer;

    /// <summary>Receives the proxy's calls. Public because the proxy type is generated in another assembly.</summary>
    public class Caller : DispatchProxy
    {
        internal Func<MethodInfo, object?[], object?>? Call { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Call!(targetMethod!, args!);
    }
}
