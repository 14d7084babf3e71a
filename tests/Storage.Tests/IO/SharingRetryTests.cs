namespace AkkaKv.Storage.Tests;

public sealed class SharingRetryTests
{
    private readonly SharingRetry _retry;
    private TimeSpan _waited;

    public SharingRetryTests() => _retry = new SharingRetry(pause => _waited += pause);

    [Theory]
    [InlineData(SharingRetry.SharingViolation)]
    [InlineData(SharingRetry.AccessDenied)]
    public void Change_should_succeed_soon_after_the_file_is_closed(int code)
    {
        _retry.Change("replace CURRENT", () =>
        {
            if (_waited < TimeSpan.FromSeconds(20)) throw new IOException("in use", code);
        });

        Assert.InRange(_waited.TotalSeconds, 20, 20.1);
    }

    [Fact]
    public void Error_should_name_a_file_that_stays_open()
    {
        var error = Assert.Throws<IOException>(() => _retry.Change("replace CURRENT", () => throw new UnauthorizedAccessException("Denied.")));

        Assert.StartsWith("Cannot replace CURRENT: Denied. Close the program", error.Message, StringComparison.Ordinal);
        Assert.Equal(SharingRetry.SharingViolation, error.HResult);
    }

    [Fact]
    public void Other_errors_should_be_reported_at_once()
    {
        Assert.Throws<UnauthorizedAccessException>(() => _retry.Open("open CURRENT", () => throw new UnauthorizedAccessException()));
        Assert.Throws<IOException>(() => _retry.Change("delete CURRENT", () => throw new IOException("input/output error", 5)));

        Assert.Equal(TimeSpan.Zero, _waited);
    }
}
