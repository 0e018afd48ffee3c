using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Etcd.TestKit;

/// <summary>How every test waits. The test projects import these members.</summary>
public static class Waiting
{
    /// <summary>After this long, something counts as hung. No passing test depends on it, so it suits a very busy machine.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>The clock to wait by. Only the tests in virtual time change it.</summary>
    internal static TimeProvider WaitingClock { get; set; } = TimeProvider.System;

    /// <summary>Polls until the condition holds. Poll for a state that lasts, never to retry an assertion.</summary>
    /// <param name="holds">The condition. An exception ends the wait.</param>
    /// <param name="what">What is awaited; by default, the condition's source text.</param>
    /// <param name="details">Adds to the message of a timeout, such as a process's output.</param>
    /// <exception cref="TimeoutException">It did not hold within <see cref="Patience"/>.</exception>
    public static async Task UntilAsync(Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "", Func<string>? details = null)
    {
        TimeProvider clock = WaitingClock;
        long began = clock.GetTimestamp();
        for (long polled = began; !await holds(); polled = clock.GetTimestamp())
        {
            TimeSpan waited = clock.GetElapsedTime(began);
            if (waited > Patience)
                throw new TimeoutException($"Timed out waiting for {what}\n{details?.Invoke()}".TrimEnd());
            // A long wait or a costly condition polls less often, to leave the CPU to what it waits for.
            double pause = Math.Max(waited.TotalMilliseconds / 200, 2 * clock.GetElapsedTime(polled).TotalMilliseconds);
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(pause, 5, 100)), clock, TestContext.Current.CancellationToken);
        }
    }

    /// <inheritdoc cref="UntilAsync(Func{Task{bool}}, string, Func{string})"/>
    public static Task UntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "", Func<string>? details = null) =>
        UntilAsync(() => Task.FromResult(holds()), what, details);

    /// <summary>The same, while a fake clock advances by a step for each poll: another thread may not have set its timer yet.</summary>
    public static Task AdvanceUntilAsync(
        this FakeTimeProvider clock, TimeSpan step, Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "") => UntilAsync(
        async () =>
        {
            if (await holds())
                return true;
            clock.Advance(step);
            return false;
        },
        what);

    /// <inheritdoc cref="AdvanceUntilAsync(FakeTimeProvider, TimeSpan, Func{Task{bool}}, string)"/>
    public static Task AdvanceUntilAsync(this FakeTimeProvider clock, TimeSpan step, Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        clock.AdvanceUntilAsync(step, () => Task.FromResult(holds()), what);
}
