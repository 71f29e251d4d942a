//! Finds out how much a provider takes at once: calls in a batch, or blocks in a search.

/// The number of answers after which a size that keeps being refused is tried again.
const PATIENCE_MAX: u32 = 64;

/// A size that is halved after a refusal, and doubled after answers. The more refusals, the more answers it takes.
#[derive(Clone, Debug)]
pub struct Portion {
    size: u64,
    most: u64,
    /// The last size that was refused.
    refused: u64,
    /// The answers since the size has changed.
    answers: u32,
    /// The answers after which it grows.
    patience: u32,
}

impl Portion {
    /// Begins with the largest size.
    pub fn new(most: u64) -> Self {
        Self {
            size: most,
            most,
            refused: u64::MAX,
            answers: 0,
            patience: 1,
        }
    }

    /// Returns the size of the next request.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Notes that a request of this size has brought nothing.
    pub fn refused(&mut self, size: u64) {
        let half = (size / 2).max(1);
        if half < self.size {
            (self.size, self.refused, self.answers) = (half, size, 0);
            self.patience = (self.patience * 2).min(PATIENCE_MAX);
        }
    }

    /// Notes that a request of this size was answered.
    pub fn answered(&mut self, size: u64) {
        if size >= self.refused {
            self.patience = 1;
        }
        self.answers += 1;
        if self.answers >= self.patience {
            (self.size, self.answers) = (self.size.saturating_mul(2).min(self.most), 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends 1,000 requests, and returns how many were refused.
    fn run(portion: &mut Portion, limit: u64) -> usize {
        let is_refused = |_: &u32| {
            let size = portion.size();
            if size > limit {
                portion.refused(size);
            } else {
                portion.answered(size);
            }
            size > limit
        };
        (0..1000).filter(is_refused).count()
    }

    #[test]
    fn a_limit_costs_few_requests_and_its_end_is_noticed() {
        let mut portion = Portion::new(100);
        assert!(run(&mut portion, 3) <= 25);
        assert_eq!(run(&mut portion, 100), 0);
        assert_eq!(portion.size(), 100);
    }
}
