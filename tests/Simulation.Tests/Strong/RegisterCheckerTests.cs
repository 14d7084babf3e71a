using System.Globalization;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>Histories that are known to be linearizable, and some that are not.</summary>
public sealed class RegisterCheckerTests
{
    private readonly List<RegisterOperation> _history = [];

    [Fact]
    public void Reads_around_a_write_should_be_linearizable_in_its_order()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(20, 60, new Put("key", "b"), Written(2));
        Add(25, 30, new Get("key"), Found("a", 1));
        Add(35, 40, new Get("key"), Found("b", 2));
        AssertLinearizable(true);
    }

    [Fact]
    public void Read_that_goes_back_should_not_be_linearizable()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(20, 60, new Put("key", "b"), Written(2));
        Add(25, 30, new Get("key"), Found("b", 2));
        Add(35, 40, new Get("key"), Found("a", 1));
        AssertLinearizable(false);
    }

    [Theory]
    [InlineData("Bulk 2000", "Status OK", true)]
    [InlineData("Bulk 1000", "Status OK", false)]
    [InlineData("Bulk 1000", "Null", false)]
    [InlineData("Bulk 2000", "Error UNCERTAIN", true)]
    [InlineData("Bulk 1000", "Error UNCERTAIN", true)]
    [InlineData("Bulk 2000", "Error TRYAGAIN", false)]
    public void Redis_history_should_be_checked_without_revisions(string read, string compareAndSet, bool isLinearizable)
    {
        var history = new RedisHistory("key");
        history.Record(history.Set("1000"), 0, ["Status OK"], 10);
        history.Record(history.SetIfEqual("2000", "1000"), 20, [compareAndSet], 30);
        history.Record(history.Get(), 40, [read], 50);
        Assert.Equal(isLinearizable, history.IsLinearizable);
    }

    [Fact]
    public void Acknowledged_write_that_is_lost_should_not_be_linearizable()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(20, 30, new Get("key"), new NotFound(default));
        AssertLinearizable(false);
    }

    [Fact]
    public void Write_without_a_response_may_take_effect_late_or_never()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(11, null, new Put("key", "b"), null);
        Add(20, 30, new Get("key"), Found("a", 1));
        AssertLinearizable(true);
        Add(40, 50, new Get("key"), Found("b", 2));
        AssertLinearizable(true);
        Add(60, 70, new Get("key"), Found("a", 1));
        AssertLinearizable(false);
    }

    [Fact]
    public void Write_without_a_response_should_not_take_effect_after_its_writers_next_write()
    {
        Add(0, null, new Put("key", "a"), null);
        Add(20, 30, new Delete("key"), new Deleted(default, ETag(1), "1"));
        Add(40, 50, new Get("key"), Found("a", 2));
        AssertLinearizable(true);
        _history[0].Next = _history[1];
        AssertLinearizable(false);
    }

    [Fact]
    public void Two_writers_that_replace_one_version_should_not_be_linearizable()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(20, 50, Replacing("b", 1), Written(2));
        Add(21, 51, Replacing("c", 1), Written(3));
        AssertLinearizable(false);
    }

    [Fact]
    public void One_of_two_writers_that_replace_one_version_should_be_rejected()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(20, 50, Replacing("b", 1), Written(2));
        Add(21, 51, Replacing("c", 1), new PreconditionFailed(ETag(2), "2"));
        AssertLinearizable(true);
    }

    [Fact]
    public void Rejection_without_a_reason_should_not_be_linearizable()
    {
        Add(0, 10, new Put("key", "a"), Written(1));
        Add(20, 30, Replacing("b", 1), new PreconditionFailed(ETag(1), "1"));
        AssertLinearizable(false);
    }

    [Fact]
    public void Value_should_be_gone_only_once_it_may_have_expired()
    {
        Add(0, 10, new Put("key", "a") { TimeToLive = TimeSpan.FromMicroseconds(100) }, Written(1));
        Add(100, 110, new Get("key"), new NotFound(default));
        AssertLinearizable(true);
        Add(120, 130, new Get("key"), Found("a", 1));
        AssertLinearizable(false);
        _history.Clear();
        Add(0, 10, new Put("key", "a") { TimeToLive = TimeSpan.FromMicroseconds(100) }, Written(1));
        Add(20, 30, new Get("key"), new NotFound(default));
        AssertLinearizable(false);
    }

    [Fact]
    public void Sums_should_be_linearizable_if_each_addition_counts_once()
    {
        Add(0, 50, new Add("key", 1), Added(1, 1));
        Add(0, 50, new Add("key", 2), Added(3, 2));
        Add(60, null, new Add("key", 10), null);
        Add(70, 80, new Add("key", 1), Added(14, 4));
        AssertLinearizable(true);
        Add(90, 99, new Get("key"), Found("14", 4));
        AssertLinearizable(true);
    }

    [Fact]
    public void Addition_that_counts_twice_should_not_be_linearizable()
    {
        Add(0, 50, new Add("key", 1), Added(1, 1));
        Add(60, 70, new Get("key"), Found("2", 2));
        AssertLinearizable(false);
    }

    [Fact]
    public void Two_additions_with_one_sum_should_not_be_linearizable()
    {
        Add(0, 50, new Add("key", 1), Added(1, 1));
        Add(0, 50, new Add("key", 1), Added(1, 2));
        AssertLinearizable(false);
    }

    [Fact]
    public void Addition_should_be_rejected_only_if_the_value_is_text()
    {
        Add(0, 10, new Put("key", "text"), Written(1));
        Add(20, 30, new Add("key", 1), new UnfitValue(UnfitValueReason.NoNumber));
        AssertLinearizable(true);
        Add(40, 50, new Put("key", "7"), Written(2));
        Add(60, 70, new Add("key", 1), new UnfitValue(UnfitValueReason.NoNumber));
        AssertLinearizable(false);
    }

    private static Added Added(long sum, ulong revision) => new(sum, default, ETag(revision), "");

    private static Put Replacing(string value, ulong revision) =>
        new("key", value) { Condition = new WriteCondition(WriteConditionKind.ETagIs, ETag(revision)) };

    private static Written Written(ulong revision) => new(default, ETag(revision), "");

    private static Found Found(string value, ulong revision) =>
        new([new VersionedValue(UnicodeText.ToUtf8(value), "", false, "")], default, ETag(revision), "", false);

    private static string ETag(ulong revision) => revision.ToString("x16", CultureInfo.InvariantCulture);

    private void Add(long invoked, long? answered, ClientRequest request, ClientReply? reply)
    {
        var operation = new RegisterOperation(request, invoked);
        if (reply is not null) operation.Told(reply, answered!.Value);
        _history.Add(operation);
    }

    private void AssertLinearizable(bool isLinearizable) => Assert.Equal(isLinearizable, RegisterChecker.IsLinearizable(_history));
}
