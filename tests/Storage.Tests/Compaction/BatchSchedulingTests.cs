using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class BatchSchedulingTests
{
    private const string Batch = "3";

    /// <summary>Field 41 of the thread's status. The name in field 2 may contain spaces.</summary>
    private static string Policy => File.ReadAllText("/proc/thread-self/stat").Split(") ")[^1].Split(' ')[38];

    [LinuxFact("scheduling policies")]
    public void Thread_should_have_the_batch_policy_until_the_outermost_scope_ends()
    {
        var before = Policy;
        using (BatchScheduling.BeginIf(false))
            Assert.Equal(before, Policy);

        using (BatchScheduling.BeginIf(true))
        {
            BatchScheduling.BeginIf(true).Dispose();
            Assert.Equal(before == "0" ? Batch : before, Policy);
        }

        Assert.Equal(before, Policy);
    }
}
