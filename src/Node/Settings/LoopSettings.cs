using System.Globalization;
using System.Numerics;

namespace AkkaKv.Node;

/// <summary>Chooses the number of event loops.</summary>
internal static class LoopSettings
{
    private const string Key = "akkakv.loops";
    private const int MaximumLoops = 16;

    /// <summary>A loop's requests also keep its store's log, flush and compaction threads busy, and the kernel's network stack.</summary>
    private const int CpusPerLoop = 4;

    /// <summary>The number for <c>auto</c>: a power of two, so that the stores divide evenly among the loops.</summary>
    /// <param name="cpus">The CPUs that the process may use.</param>
    /// <param name="storeLimit">The number of stores that the memory budget allows. Each loop needs one.</param>
    public static int Automatic(int cpus, int storeLimit) =>
        1 << BitOperations.Log2((uint)Math.Clamp(cpus / CpusPerLoop, 1, storeLimit));

    public static int Read(SettingsReader read, int cpus, int storeLimit)
    {
        var text = read.Text(Key);
        if (text.Equals("auto", StringComparison.OrdinalIgnoreCase)) return Automatic(cpus, storeLimit);
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var loops) && loops is >= 1 and <= MaximumLoops)
            return loops;
        read.Fail(Key, $"is '{text}'; it must be auto or a number from 1 to {MaximumLoops}");
        return 1;
    }
}
