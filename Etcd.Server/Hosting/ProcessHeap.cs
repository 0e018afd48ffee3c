using Etcd.Server.Admission;
using Etcd.Server.Hosting.Flags;

namespace Etcd.Server.Hosting;

/// <summary>The limit of this process's heap: three quarters of its container's memory, or else the machine's memory.</summary>
internal static class ProcessHeap
{
    /// <summary>For a tool that has the process to itself.</summary>
    public static MemoryBudget Budget => new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    /// <summary>For a member. The flag also applies to one that shares its process.</summary>
    public static MemoryBudget BudgetFor(ServerOptions options) =>
        options.MemoryLimitBytes > 0 ? new(Math.Min(Budget.HeapBytes, MemoryBudget.HeapOf(options.MemoryLimitBytes))) : Budget;

    /// <summary>Limits the heap as .NET does in a container of this size, unless its limit is lower.</summary>
    public static void Limit(long limitBytes)
    {
        if (MemoryBudget.HeapOf(limitBytes) >= Budget.HeapBytes)
            return;

        AppContext.SetData("GCHeapHardLimit", (ulong)MemoryBudget.HeapOf(limitBytes));
        GC.RefreshMemoryLimit();
    }
}
