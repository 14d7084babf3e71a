using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Sends transactions with their own write IDs, and retries the first and the last of them after the procedure.</summary>
internal sealed class ReceiptApplication : Application
{
    private const string Total = "payments/total";

    /// <summary>The transactions since the latest check, and the total after each.</summary>
    private readonly List<(Transact Request, long Total)> _payments = [];
    private long _total;
    private bool _wasRestored;

    public override string Prefix => "payments/";

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        _total = await Client.GetValueAsync<long>(Total) ?? 0;
        return new() { [Total] = _total };
    }

    public override async Task WriteAsync()
    {
        var request = new Transact([], [new Add(Encoding.UTF8.GetBytes(Total), 1)]) { WriteId = new WriteIdSource().NextStamp() };
        Assert.Equal($"{_total + 1}", SumOf(await Client.TransactAsync(request)));
        _total++;
        _payments.Add((request, _total));
    }

    public override async Task CheckAsync(ProcedureEffect effect)
    {
        foreach (var (request, total) in _payments.Take(1).Concat(_payments.TakeLast(1))) await RetryAsync(request, total, effect);
        _payments.Clear();
        _wasRestored |= effect is not (ProcedureEffect.Kept or ProcedureEffect.Deleted);
    }

    private static string SumOf(Transacted result) => Encoding.UTF8.GetString(result.Results[0].Value.Span);

    private async Task RetryAsync(Transact request, long originalTotal, ProcedureEffect effect)
    {
        var reply = await Client.SendAsync(request with { WriteId = request.WriteId?.AsRetry() });
        var added = (await Client.GetValueAsync<long>(Total) ?? 0) - _total;
        var description = $"The retry of payment {originalTotal} added {added} to a total of {_total}, and returned {reply}.";

        if (effect is ProcedureEffect.Kept or ProcedureEffect.Deleted)
        {
            Assert.True(added == 0, description);
            // Clocks may differ, so the cluster cannot tell whether a payment right after a restore preceded it.
            if (_wasRestored && reply is RequestTimeout timeout && timeout.Message.Contains("a restore", StringComparison.Ordinal)) return;
            Assert.Equal($"{originalTotal}", SumOf(Assert.IsType<Transacted>(reply)));
        }
        else if (reply is not Transacted)
        {
            // After a restore, the cluster may report that it does not know the outcome.
            Assert.True(added == 0, description);
        }
        else if (originalTotal > _total)
        {
            // The payment was erased, so a retry that reports success must have applied it.
            Assert.True(added == 1, description);
        }
        else
        {
            // Receipts belong to one cluster, so another cluster may run the transaction again.
            Assert.True(added == 0 || effect == ProcedureEffect.Copied, description);
        }

        if (added != 0) await Client.AddAsync(Total, -added);
    }
}
