using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Xunit;

namespace Etcd.TestKit;

/// <summary>
/// Calls each public method and constructor of an assembly with null for each parameter whose type does not allow it. All must throw an
/// <see cref="ArgumentNullException"/> that names the parameter. The constructors of records and exceptions are left out: those hold what they are given.
/// <para>A call that is not refused is carried out, so give it only clients of a server that the test has started.</para>
/// </summary>
/// <example>
/// <code>
/// await new NullArguments(typeof(EtcdClient).Assembly).With(client).With(client.Kv).AssertRefusedAsync(least: 50);
/// </code>
/// </example>
internal sealed class NullArguments(Assembly assembly)
{
    // Not an address, so that a call that goes through although it should not connects to nothing.
    private const string Text = "no address";

    private readonly Dictionary<Type, object> _known = new()
    {
        [typeof(string)] = Text,
        [typeof(TimeSpan)] = TimeSpan.FromSeconds(1),
        [typeof(Type)] = typeof(string),
    };

    private readonly List<string> _accepted = [];
    private readonly NullabilityInfoContext _nullability = new();
    private int _calls;

    /// <summary>Adds an object: its methods are called, and other methods get it as an argument. Interfaces are checked if an object is given for them.</summary>
    public NullArguments With<T>(T value)
        where T : notnull
    {
        _known[typeof(T)] = value;
        return this;
    }

    /// <summary>Calls everything.</summary>
    /// <param name="least">The minimum number of calls, so that the check fails if it finds no methods.</param>
    public async Task AssertRefusedAsync(int least)
    {
        foreach (Type type in assembly.GetExportedTypes().Where(IsChecked))
        {
            foreach (ConstructorInfo constructor in type.IsAbstract || IsRecord(type) ? [] : type.GetConstructors())
                await CheckAsync(type, constructor, constructor.Invoke);
            foreach (MethodInfo method in type.GetMethods(BindingFlags.Public | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly))
            {
                bool isGenerated = method.IsSpecialName || method.IsDefined(typeof(CompilerGeneratedAttribute));
                bool hasNoCode = type.IsClass && method.IsAbstract && !_known.ContainsKey(type);
                if (!isGenerated && !hasNoCode && method.GetBaseDefinition().DeclaringType != typeof(object))
                    await CheckAsync(type, method, (flags, binder, arguments, culture) => Call(type, method, flags, binder, arguments, culture));
            }
        }

        Assert.True(_accepted.Count == 0, string.Join('\n', _accepted));
        Assert.True(_calls >= least, $"only {_calls} calls were made");
    }

    private delegate object? Invocation(BindingFlags flags, Binder? binder, object?[]? arguments, System.Globalization.CultureInfo? culture);

    private bool IsChecked(Type type) =>
        !type.Name.Contains('<', StringComparison.Ordinal)
        && !typeof(Exception).IsAssignableFrom(type)
        && !typeof(Delegate).IsAssignableFrom(type)
        && !type.IsGenericTypeDefinition
        && (!type.IsInterface || _known.ContainsKey(type));

    private static bool IsRecord(Type type) => type.GetMethod("PrintMembers", BindingFlags.NonPublic | BindingFlags.Instance) is not null;

    private async Task CheckAsync(Type type, MethodBase method, Invocation invoke)
    {
        ParameterInfo[] parameters = method.GetParameters();
        foreach (ParameterInfo parameter in parameters.Where(MustNotBeNull))
        {
            _calls++;
            string name = $"{type.Name}.{method.Name}({string.Join(", ", parameters.Select(p => p.ParameterType.Name))}), {parameter.Name}";
            try
            {
                // On another thread, so that the deadline also covers a constructor or a method that blocks.
                await Task.Run(() =>
                {
                    object?[] arguments = [.. parameters.Select(other => other == parameter || other.IsOut ? null : Sample(method, other))];
                    return EndAsync(invoke(BindingFlags.DoNotWrapExceptions, null, arguments, null));
                }).WaitAsync(Patience);
                _accepted.Add($"{name}: accepted");
            }
            catch (Exception e) when (e is NotSupportedException || (e as ArgumentNullException)?.ParamName == parameter.Name)
            {
                // As it should be: it names the argument, or never does anything.
            }
            catch (Exception e)
            {
                _accepted.Add($"{name}: {e.GetType().Name}: {e.Message}");
            }
        }
    }

    private bool MustNotBeNull(ParameterInfo parameter) =>
        !parameter.ParameterType.IsValueType
        && !parameter.ParameterType.IsByRef
        && !parameter.ParameterType.IsGenericParameter
        && _nullability.Create(parameter).WriteState == NullabilityState.NotNull;

    private object? Call(Type type, MethodInfo method, BindingFlags flags, Binder? binder, object?[]? arguments, System.Globalization.CultureInfo? culture) =>
        Close(method).Invoke(method.IsStatic ? null : Sample(type), flags, binder, arguments, culture);

    private static MethodInfo Close(MethodInfo method) => method.IsGenericMethodDefinition
        ? method.MakeGenericMethod([.. method.GetGenericArguments().Select(Fitting)])
        : method;

    private static Type Fitting(Type parameter) =>
        parameter.GetGenericParameterConstraints().FirstOrDefault(constraint => constraint != typeof(ValueType))
        ?? (parameter.GenericParameterAttributes.HasFlag(GenericParameterAttributes.NotNullableValueTypeConstraint) ? typeof(int) : typeof(string));

    private object? Sample(MethodBase method, ParameterInfo parameter)
    {
        if (parameter is { HasDefaultValue: true, DefaultValue: { } value })
            return parameter.ParameterType.IsEnum ? Enum.ToObject(parameter.ParameterType, value) : value;
        Type type = method is MethodInfo { IsGenericMethodDefinition: true } generic
            ? Close(generic).GetParameters()[parameter.Position].ParameterType
            : parameter.ParameterType;
        return parameter.HasDefaultValue && !type.IsValueType ? null : Sample(type);
    }

    private object Sample(Type type)
    {
        if (_known.TryGetValue(type, out object? known))
            return known;
        if (type.IsValueType)
            return Activator.CreateInstance(type)!;
        if (typeof(Delegate).IsAssignableFrom(type))
            return NewDelegate(type);
        if (type.IsArray)
            return Array.CreateInstance(type.GetElementType()!, 0);
        if (type.IsGenericType && typeof(System.Collections.IEnumerable).IsAssignableFrom(type) && type.IsInterface)
            return Array.CreateInstance(type.GetGenericArguments()[0], 0);
        if (type.IsInterface)
            return DispatchProxy.Create(type, typeof(Silent));
        ConstructorInfo constructor = type.GetConstructors().MinBy(c => c.GetParameters().Length)
            ?? throw new InvalidOperationException($"there is no {type.Name} to call it with: add one by {nameof(With)}");
        return constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, [.. constructor.GetParameters().Select(p => Sample(constructor, p))], null);
    }

    private static Delegate NewDelegate(Type type)
    {
        MethodInfo signature = type.GetMethod("Invoke")!;
        return Expression.Lambda(
            type, Expression.Default(signature.ReturnType), signature.GetParameters().Select(p => Expression.Parameter(p.ParameterType))).Compile();
    }

    private static async Task EndAsync(object? result)
    {
        if (result is Task task)
        {
            await task;
        }
        else if (result?.GetType() is { IsValueType: true, Name: "ValueTask" or "ValueTask`1" } type)
        {
            await (Task)type.GetMethod(nameof(ValueTask.AsTask))!.Invoke(result, null)!;
        }
        else if (result?.GetType().GetInterfaces().FirstOrDefault(i => i.Name == "IAsyncEnumerable`1") is { } stream)
        {
            object reader = stream.GetMethod("GetAsyncEnumerator")!.Invoke(result, [CancellationToken.None])!;
            await (ValueTask<bool>)typeof(IAsyncEnumerator<>).MakeGenericType(stream.GetGenericArguments()).GetMethod("MoveNextAsync")!.Invoke(reader, null)!;
        }
    }

    /// <summary>Stands for an interface whose methods do nothing. Public because the proxy type is generated in another assembly.</summary>
    public class Silent : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.ReturnType is { IsValueType: true } type && type != typeof(void) ? Activator.CreateInstance(type) : null;
    }
}
