using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class WindowLimitsTests
{
    private readonly Admission _admission = new(1_024, TimeSpan.FromSeconds(1), new FakeTimeProvider());

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void Loops_together_should_leave_a_quarter_of_the_admission_limit(int loops) =>
        Assert.Equal(768, loops * new WindowLimits(1 << 20, loops).RoomFor(inFlight: 0, _admission));

    [Fact]
    public void Each_loop_should_keep_its_part_of_the_reserve_on_a_full_node()
    {
        for (var count = 0; count < 1_024; count++) _admission.TryEnter();
        var limits = new WindowLimits(1 << 20, Loops: 8);

        Assert.Equal(17, limits.RoomFor(inFlight: 0, _admission));
        Assert.Equal(0, limits.RoomFor(inFlight: 17, _admission));
    }

    [Theory]
    [InlineData(1 << 20, 16)]
    [InlineData(1, 1)]
    public void Loops_should_divide_the_reads_and_each_keep_at_least_one(long readBytes, int reads) =>
        Assert.Equal(reads, new WindowLimits(readBytes, Loops: 16).ReadLimit(new ReadLimiter(1 << 20)));
}
