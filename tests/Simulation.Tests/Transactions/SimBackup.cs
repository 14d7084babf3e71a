using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Copies one key at a time while clients write. Apart from single-key writes, the copy must be a state that the keys have had.</summary>
internal sealed class SimBackup(TransactionRun run)
{
    private Simulation Simulation => run.Simulation;

    public async Task RunAsync()
    {
        const ulong Snapshot = 7;
        await run.DelayAsync(Simulation.Chance.Between(0, 150));
        var began = Simulation.Events.Now;
        var marker = new Put(TransactionKeys.Snapshot, BitConverter.GetBytes(Snapshot)) { TimeToLive = TimeSpan.FromSeconds(30), IsFromNode = true };
        if (await SendAsync(marker) is not Written) return;
        var (opened, copy) = (Simulation.Events.Now, new List<long>());
        foreach (var key in run.Keys)
        {
            await run.DelayAsync(Simulation.Chance.Between(0, 150));
            if (await ReadAsync(key) is not { } register) return;
            copy.Add(TransactionClient.NumberOf(register.AsOf(Snapshot).Value));
        }

        if (await SendAsync(new Delete(marker.Key) { Condition = new(WriteConditionKind.Exists), IsFromNode = true }) is not Deleted) return;
        run.Cover("backed up");
        run.History.Add(new ObservedCall(
            $"backup {string.Join(' ', copy)}", began, opened, values => values.Zip(copy).All(pair => ((pair.First ^ pair.Second) & ~run.SingleKeyBits) == 0)));
    }

    private Task<ClientReply> SendAsync(ClientRequest request)
    {
        var node = run.AnyNode();
        return run.CallAsync(node, () => node.Transactions.RouteAsync(request));
    }

    private async Task<Register?> ReadAsync(string key)
    {
        var (node, read) = (run.AnyNode(), default(Register));
        await run.CallAsync(node, () =>
        {
            var done = new TaskCompletionSource<ClientReply>();
            node.Coordinator.ReadRegister(UnicodeText.ToUtf8(key), 0, (register, failure) =>
            {
                read = register;
                done.SetResult(failure ?? (ClientReply)new KeyRead(0));
            });
            node.Sweep();
            return done.Task;
        });
        return read;
    }
}
