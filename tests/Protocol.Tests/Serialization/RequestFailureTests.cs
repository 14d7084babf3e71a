namespace AkkaKv.Protocol.Tests;

public class RequestFailureTests
{
    /// <summary>Phrases that give the reader a next step.</summary>
    private static readonly string[] NextSteps = ["Try again", "try again", "Read", "resend it", "Use a key", "Split", "Use another node", "Upgrade"];

    public static TheoryData<Type> FailureTypes => [.. RandomMessages.TypesOf(typeof(RequestFailure))];

    [Theory]
    [MemberData(nameof(FailureTypes))]
    public void Every_failure_has_its_own_schema(Type type)
    {
        var failure = (RequestFailure)RandomMessages.Of(type, new Random(1));
        Assert.Equal(MessageKind.Failure, ProtocolCodec.KindOf(failure));
        Assert.IsType(type, ProtocolCodec.Decode(MessageKind.Failure, ProtocolCodec.Encode(failure)));
        Assert.Equal(type.Name, failure.Error);
    }

    /// <summary>Bad requests and denials are exempt: their whole message is a reason that the node supplies.</summary>
    [Theory]
    [MemberData(nameof(FailureTypes))]
    public void Every_failure_says_what_to_do_next(Type type)
    {
        if (type == typeof(BadRequest) || type == typeof(Unauthorized) || type == typeof(Forbidden)) return;
        foreach (var seed in Enumerable.Range(1, 20))
        {
            var message = ((RequestFailure)RandomMessages.Of(type, new Random(seed))).Message;
            Assert.True(Array.Exists(NextSteps, message.Contains), $"'{message}' names no next step.");
            Assert.EndsWith(".", message.TrimEnd(')'));
        }
    }

    [Fact]
    public void A_failure_of_a_newer_release_is_still_a_failure()
    {
        byte[] kind99 = [0x08, 99];
        var failure = Assert.IsType<NotReady>(ProtocolCodec.Decode(MessageKind.Failure, kind99));
        Assert.Contains("99", failure.Message);
    }

    [Fact]
    public void Only_temporary_failures_are_transient() => Assert.Equal(
        ["ClockOff", "DiskFull", "NotEnoughReplicas", "NotReady", "Overloaded", "RateLimited", "RequestTimeout", "StaleRing", "TooManyLogins", "TooManyWatches", "TransactionAborted"],
        RandomMessages.TypesOf(typeof(RequestFailure))
            .Where(type => ((RequestFailure)RandomMessages.Of(type, new Random(1))).IsTransient).Select(type => type.Name));
}
